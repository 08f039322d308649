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
      - how-to/compose.md
      - how-to/kubernetes.md
      - how-to/managed-kubernetes.md
      - how-to/kubernetes-chart.md
      - how-to/install.md
      - how-to/marathon.md
      - how-to/aws.md
      - how-to/check-writes.md
      - how-to/capacity.md
      - how-to/describe-a-system.md
      - how-to/ci.md
      - how-to/game-day.md
      - how-to/compare-versions.md
      - how-to/browse-results.md
      - how-to/troubleshooting.md
  - Reference:
      - Failover: reference/failover.md
      - Fix: reference/fix.md
      - Survive: reference/survive.md
      - Zone faults: reference/zone-faults.md
      - Services: reference/services.md
      - Steps: reference/steps.md
      - Why: reference/why.md
      - Causes: reference/causes.md
      - Logs: reference/logs.md
      - Check: reference/check.md
      - Compose: reference/compose.md
      - Providers: reference/providers.md
      - Namespaces: reference/namespaces.md
      - Groups: reference/groups.md
      - Workloads: reference/workloads.md
      - Cluster file: reference/cluster.md
      - Experiment file: reference/experiment.md
      - Faults: reference/faults.md
      - Expressions: reference/expressions.md
      - Signals: reference/signals.md
      - System file: reference/system.md
      - Recipe file: reference/recipe.md
      - Explore and limits: reference/explore.md
      - Verdicts: reference/verdicts.md
      - Invariants: reference/invariants.md
      - Deviations: reference/deviations.md
      - Codes: reference/codes.md
      - Results: reference/results.md
      - Glossary: reference/glossary.md
      - Game day file: reference/gameday.md
      - Alerts and notifications: reference/alerts.md
      - Configuration: reference/config.md
      - Agent: reference/agent.md
  - Explanations:
      - explanation/verdict.md
      - Safety: explanation/safety.md
      - explanation/quorum.md
      - explanation/proof.md
      - explanation/unknown.md
      - explanation/scale.md
      - explanation/churn.md
      - What has been tested: explanation/tested.md
      - explanation/guide.md
      - explanation/guide-runs.md
      - explanation/forgotten-replacement.md
      - explanation/orphaned-tasks.md
      - Other fault mechanisms: explanation/rivals.md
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
