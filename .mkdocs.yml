# Builds the documentation site: mkdocs build --strict -f .mkdocs.yml
site_name: zonequake
docs_dir: docs
site_dir: build/site
use_directory_urls: false
theme:
  name: readthedocs
  highlightjs: false  # it would be loaded from another site
hooks:
  - scripts/check-docs.d/fences.py
nav:
  - Overview: README.md
  - Tutorial: tutorial.md
  - How-to guides:
      - how-to/install.md
      - how-to/kubernetes.md
      - how-to/marathon.md
      - how-to/compose.md
      - how-to/describe-a-system.md
      - how-to/ci.md
      - how-to/game-day.md
      - how-to/kubernetes-chart.md
      - how-to/compare-versions.md
      - how-to/browse-results.md
      - how-to/troubleshooting.md
  - Reference:
      - Cluster file: reference/cluster.md
      - Services: reference/services.md
      - Namespaces: reference/namespaces.md
      - Groups: reference/groups.md
      - Logs: reference/logs.md
      - Survive: reference/survive.md
      - Compose: reference/compose.md
      - Workloads: reference/workloads.md
      - Check: reference/check.md
      - Why: reference/why.md
      - Causes: reference/causes.md
      - Experiment file: reference/experiment.md
      - Faults: reference/faults.md
      - Expressions: reference/expressions.md
      - Signals: reference/signals.md
      - Verdicts: reference/verdicts.md
      - Invariants: reference/invariants.md
      - Explore and limits: reference/explore.md
      - Codes: reference/codes.md
      - Results: reference/results.md
      - Game day file: reference/gameday.md
      - Alerts and notifications: reference/alerts.md
      - System file: reference/system.md
      - Recipe file: reference/recipe.md
      - Deviations: reference/deviations.md
      - Configuration: reference/config.md
      - Agent: reference/agent.md
      - Glossary: reference/glossary.md
  - Explanations:
      - explanation/proof.md
      - explanation/unknown.md
      - Safety: explanation/safety.md
      - explanation/quorum.md
      - explanation/churn.md
      - explanation/scale.md
      - explanation/forgotten-replacement.md
      - Other fault mechanisms: explanation/rivals.md
      - What has been tested: explanation/tested.md
      - explanation/guide.md
  - Development:
      - CONTRIBUTING.md
      - SECURITY.md
      - architecture.md
      - development/testing.md
      - development/add-a-system.md
      - development/add-a-fault.md
      - development/release.md
      - development/calibration.md
      - development/networks.md
      - development/crashes.md
      - development/security-tests.md
