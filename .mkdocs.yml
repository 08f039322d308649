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
  - Get started:
      - tutorial.md
      - verdict.md
      - safety.md
      - install.md
  - Connect what you run:
      - compose.md
      - kubernetes.md
      - helm-chart.md
      - clouds.md
      - marathon.md
  - Test a service:
      - failover.md
      - survive.md
      - zone-faults.md
      - services.md
      - steps.md
      - recordings.md
      - why.md
      - results.md
      - ci.md
      - game-days.md
  - Test what it runs on:
      - experiments.md
      - explore.md
      - systems.md
  - Look up:
      - reference/cluster.md
      - reference/faults.md
      - reference/causes.md
      - reference/signals.md
      - reference/codes.md
  - Evidence:
      - tested.md
      - guide.md
  - Development:
      - CONTRIBUTING.md
      - testing.md
      - architecture.md
      - SECURITY.md
