"""Stands between the `aws` command and moto. It logs each call as its IAM action in FOLDER/calls, denies the actions in
FOLDER/denied, and answers for zonal shifts and policy simulations, which moto lacks.
Each line "OPERATION REPLY" in FOLDER/stale answers one call as AWS may soon after a change: with `nothing` or an error.
The `aws` command checks those calls and reads the answers by its own API model, and this program adds the model's
patterns and enumerations.
usage: aws_front.py FOLDER PORT MOTO-PORT AWSCLI-PREFIX"""
import gzip
import http.client
import http.server
import json
import re
import sys
import uuid
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

folder, port, moto_port, awscli = Path(sys.argv[1]), int(sys.argv[2]), int(sys.argv[3]), Path(sys.argv[4])
model_file = next(awscli.glob("lib/python*/site-packages/awscli/botocore/data/arc-zonal-shift/*/service-2.json*"))
model = json.load((gzip.open if model_file.suffix == ".gz" else open)(model_file))
shifts = {}


def read_shift_call(method, target, body):
    """Returns the operation's name and its arguments, and raises ValueError for those that the model forbids."""
    url = urlsplit(target)
    for name, operation in model["operations"].items():
        path = re.fullmatch(re.sub(r"{(\w+)}", r"(?P<\1>[^/]+)", operation["http"]["requestUri"]), url.path)
        if not path or operation["http"]["method"] != method:
            continue
        arguments = {**path.groupdict(), **dict(parse_qsl(url.query)), **json.loads(body or "{}")}
        for key, value in arguments.items():
            shape = model["shapes"][model["shapes"][operation["input"]["shape"]]["members"][key]["shape"]]
            if not re.fullmatch(shape.get("pattern", ".*"), value) or value not in shape.get("enum", [value]):
                raise ValueError(f"{key} is {value}")
        return name, arguments
    raise ValueError(target)


def answer_shift_call(name, arguments):
    if name == "ListZonalShifts":
        return {"items": [shift for shift in shifts.values() if arguments.items() <= shift.items()]}
    if name == "StartZonalShift":
        shift = {**arguments, "zonalShiftId": str(uuid.uuid4()), "status": "ACTIVE"}
        shifts[shift["zonalShiftId"]] = shift
    else:
        assert name == "CancelZonalShift"
        shift = shifts[arguments["zonalShiftId"]]
        shift["status"] = "CANCELED"
    (folder / "shifts").write_text("".join(f"{s['awayFrom']}\n" for s in shifts.values() if s["status"] == "ACTIVE"))
    return shift


def simulate_policy(arguments, denied):
    results = "".join(f"<member><EvalActionName>{action}</EvalActionName><EvalDecision>"
                      f"{'implicitDeny' if action in denied else 'allowed'}</EvalDecision></member>"
                      for key, action in arguments.items() if key.startswith("ActionNames."))
    return (f"<Response><SimulatePrincipalPolicyResult><EvaluationResults>{results}</EvaluationResults>"
            "</SimulatePrincipalPolicyResult></Response>")


def take_stale_reply(name):
    lines = (folder / "stale").read_text().splitlines(keepends=True)
    line = next((line for line in lines if line.split()[0] == name), None)
    if line:
        lines.remove(line)
        (folder / "stale").write_text("".join(lines))
    return line and line.split()[1]


class Front(http.server.BaseHTTPRequestHandler):
    def respond(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        service = re.search(r"/([\w-]+)/aws4_request", self.headers["Authorization"])[1]
        if service == "arc-zonal-shift":
            name, arguments = read_shift_call(self.command, self.path, body)
        else:
            arguments = dict(parse_qsl(body))
            name = arguments["Action"]
        denied = (folder / "denied").read_text().split()
        if f"{service}:{name}" in denied:
            error = f"<Error><Code>AccessDenied</Code><Message>not authorized to perform {name}</Message></Error>"
            return self.send(403, f"<ErrorResponse>{error}</ErrorResponse>".encode())
        with open(folder / "calls", "a") as calls:
            print(f"{service}:{name}", json.dumps(arguments), file=calls)
        stale = take_stale_reply(name)
        if stale == "nothing":
            return self.send(200, b'{"items": []}' if service == "arc-zonal-shift" else b"<R><networkAclSet/></R>")
        if stale and service == "arc-zonal-shift":
            return self.send(404, json.dumps({"__type": stale, "message": "stale"}).encode())
        if stale:
            error = f"<Errors><Error><Code>{stale}</Code><Message>stale</Message></Error></Errors>"
            return self.send(400, f"<Response>{error}</Response>".encode())
        if service == "arc-zonal-shift":
            return self.send(200, json.dumps(answer_shift_call(name, arguments)).encode())
        if name == "SimulatePrincipalPolicy":
            return self.send(200, simulate_policy(arguments, denied).encode())
        moto = http.client.HTTPConnection("127.0.0.1", moto_port)
        moto.request(self.command, self.path, body, self.headers)
        response = moto.getresponse()
        return self.send(response.status, response.read())

    def send(self, status, body):
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST = do_DELETE = respond

    def log_message(self, *_):
        pass


(folder / "denied").touch()
(folder / "stale").touch()
http.server.ThreadingHTTPServer(("127.0.0.1", port), Front).serve_forever()
