#include "controller/platforms/compose/project_secrets.h"

#include <gmock/gmock.h>

#include <cstdlib>
#include <fstream>
#include <nlohmann/json.hpp>

#include "tests/unit/results/results_fixture.h"

namespace zq::compose {
namespace {

nlohmann::json model_with_variable(const std::string& name, const std::string& value) {
  nlohmann::json model{{"name", "shop"}};
  model["services"]["db"] = {{"image", "postgres:16"}};
  model["services"]["db"]["networks"]["default"]["aliases"] = {"pg16main"};
  model["services"]["kafka1"]["environment"][name] = value;
  return model;
}

TEST(SecretsOfProject, AreFoundWhateverTheirName) {
  for (const char* const value :
       {"hunter2", "sk_live_51HxQ2eKz", "base64:c2VjcmV0/+8=", "madeupqwzrtplkjhgf", "k7:Qx;2w=9", "483920",
        "correct horse battery staple", "/9jK+x2LmQ/ab==", "0f8fad5b-d9cb-469f-a165-70867728950e", "SuperSecret"})
    EXPECT_THAT(secrets_of(model_with_variable("COLOUR", value), {}), testing::Contains(value));
  EXPECT_THAT(secrets_of(model_with_variable("APP_KEY", "sunshine"), {}), testing::Contains("sunshine"));
}

TEST(SecretsOfProject, AreTakenOutOfUrlsAndDsns) {
  const std::map<std::string, std::string> secret_by_value{
      {"postgres://shop:sun%40shine@db:5432/shop", "sun@shine"},
      {"db+psycopg2://shop:sunshine@db/shop", "sunshine"},
      {"redis://:sunshine@cache-7f3a9.internal:6379/0", "sunshine"},
      {"amqp://u:in$$a-url@kafka1", "in$a-url"},
      {"mysql://app:Blue?Horse@db:3306/shop", "Blue?Horse"},
      {"smtp://ann@example.com:Xy7#k/9Qz@db:587", "Xy7#k/9Qz"},
      {"shop:sunshine@tcp(db:3306)/shop", "sunshine"},
      {"host=db port=5432 password=sunshine", "sunshine"},
      {"Server=db;Password=sunshine;Pooling=true", "sunshine"},
      {"https://hooks.example.com/services/T0/Xq81LmZp0wNa", "Xq81LmZp0wNa"},
      {"https://db/?code=Xq81LmZp0wNa", "Xq81LmZp0wNa"},
      {R"({"host": "db", "seed": "Xq81LmZp0wNa"})", "Xq81LmZp0wNa"}};
  for (const auto& [value, secret] : secret_by_value) {
    const std::set<std::string> secrets = secrets_of(model_with_variable("TARGET", value), {});
    EXPECT_THAT(secrets, testing::Contains(secret)) << value;
    EXPECT_THAT(secrets, testing::Each(testing::Not(testing::ContainsRegex("db|kafka1|cache-|hooks")))) << value;
  }
}

TEST(SecretsOfProject, AreTakenOutOfCommands) {
  nlohmann::json model = model_with_variable("A", "");
  model["services"]["db"]["command"] = {"redis-server", "--requirepass", "sunshine",
                                        "--no-auth",    "--loglevel",    "warning"};
  model["services"]["kafka1"]["entrypoint"] = {"sh", "-c", "serve --app-key='moonlight' --signing-key=Xq81LmZp"};
  const std::set<std::string> secrets = secrets_of(model, {});
  EXPECT_THAT(secrets, testing::IsSupersetOf({"sunshine", "moonlight", "Xq81LmZp"}));
  EXPECT_THAT(secrets, testing::Each(testing::Not(testing::AnyOf("--loglevel", "warning"))));
}

TEST(SecretsOfProject, AreNotWhatADiagnosisNeeds) {
  const std::set<std::string> of_machine = secrets_of(model_with_variable("A", ""), {});
  const std::multimap<std::string, std::string> harmless{{"A", "production"},
                                                         {"A", "eu-west-1"},
                                                         {"A", "pg16main"},
                                                         {"A", "kafka1:9092,kafka2:9092"},
                                                         {"A", "1@kafka1:9093,2@kafka2:9093"},
                                                         {"SESSION_REDIS", "db:6379"},
                                                         {"A", "cache:6379"},
                                                         {"A", "http://db:8080/mail?to=ann@db"},
                                                         {"A", "0.0.0.0:8080"},
                                                         {"A", "10.0.0.0/8"},
                                                         {"A", "shop.c9akciq32.eu-west-1.rds.amazonaws.com"},
                                                         {"A", "http://prices-v2:9000/health"},
                                                         {"A", "/var/lib/postgresql/data"},
                                                         {"A", "300000"},
                                                         {"A", "1500ms"},
                                                         {"NODE_NAME", "worker1"},
                                                         {"AUTH_METHOD", "kerberos"},
                                                         {"POSTGRES_PASSWORD", "postgres"},
                                                         {"A_PASSWORD", "pw"}};
  for (const auto& [name, value] : harmless)
    EXPECT_EQ(secrets_of(model_with_variable(name, value), {}), of_machine) << value;
}

TEST(SecretsOfProject, AreInItsFilesItsBuildsAndTheShell) {
  const test::TemporaryDirectory folder;
  std::ofstream(folder.file(".env")) << "\xef\xbb\xbf"
                                        "A=\r\nexport B='Xq81 #LmZp'\r\n# C=Comment-77x\nD = Zp0wNa-17 # why\n"
                                     << "E=\"Kq81LmZp\nJq81LmZp\"\nF: Yq81LmZp";
  std::ofstream(folder.file("key")) << "from-a-file\n";
  nlohmann::json model = model_with_variable("A", "");
  model["secrets"]["key"]["file"] = folder.file("key");
  model["services"]["db"]["build"]["args"]["NPM"] = "npm_Xq81LmZp";
  model["services"]["db"]["command"] = {"serve", "Wq81LmZp", "--password", "sunshine"};
  ::setenv("ZQ_USED", "Wq81LmZp", 1);
  ::setenv("ZQ_UNUSED", "Vq81LmZp", 1);
  const std::set<std::string> secrets = secrets_of(model, {folder.file(".env")});
  ::unsetenv("ZQ_USED");
  ::unsetenv("ZQ_UNUSED");
  EXPECT_THAT(secrets, testing::IsSupersetOf({"Xq81 #LmZp", "Zp0wNa-17", "Kq81LmZp", "Jq81LmZp", "Yq81LmZp",
                                              "from-a-file", "npm_Xq81LmZp", "Wq81LmZp", "sunshine"}));
  EXPECT_FALSE(secrets.contains("Vq81LmZp"));
  EXPECT_FALSE(secrets.contains("Comment-77x"));
}

TEST(SecretsOfProject, AreNotInTheErrorAboutTheirFile) {
  const test::TemporaryDirectory folder;
  std::ofstream(folder.file(".env")) << "MODE=line\nA=\"sunshine\nKEY=-----BEGIN\nMIIEvQ+Qv7r/abc==\nB=Qv7rTz${91k\n";
  EXPECT_EQ(without_values_of({folder.file(".env")}, R"(line 2: "sunshine, "MIIEvQ+Qv7r/abc==", "Qv7rTz${91k")"),
            R"(line 2: "[redacted], "[redacted]==", "[redacted]")");
}

}  // namespace
}  // namespace zq::compose
