# The documentation site. `make lint` builds it into reports/site, and fails on a broken link.
site_name: swarmdrill
site_description: A fire drill for Docker Swarm backups
docs_dir: docs
site_dir: reports/site
use_directory_urls: false
strict: true

theme:
  name: material
  font: false # no external requests, either by the build or by readers
  features:
    - content.code.copy
    - navigation.indexes
    - navigation.sections
    - navigation.top
    - search.suggest
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: blue grey
      toggle: { icon: material/weather-night, name: Switch to dark }
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: blue grey
      toggle: { icon: material/weather-sunny, name: Switch to light }

plugins:
  - search
  - offline # lets the search work without a server
  - mkdocstrings:
      handlers:
        python:
          paths: [harness]
          options:
            docstring_style: google
            filters: ["!^_"]
            heading_level: 3
            members_order: source
            separate_signature: true
            show_if_no_docstring: true
            show_signature_annotations: true
            show_root_full_path: true
            show_root_heading: true
            show_source: false
            show_submodules: false

extra_css: [stylesheets/output.css]

extra:
  polyfills: [javascripts/iframe-worker.js] # instead of the one that `offline` would fetch

hooks: [docs/site/hooks.py]
exclude_docs: |
  site/
  images/*.json

validation:
  nav: { omitted_files: warn, not_found: warn, absolute_links: warn }
  links: { not_found: warn, anchors: warn, absolute_links: warn, unrecognized_links: warn }

markdown_extensions:
  - admonition
  - attr_list
  - def_list
  - pymdownx.highlight
  - pymdownx.superfences
  - sane_lists
  - tables
  - toc: { permalink: true }

nav:
  - index.md
  - Start:
      - install.md
      - container.md
      - quickstart.md
      - tutorial.md
      - limits.md
  - Back up and recover:
      - nightly-backup.md
      - production-backup.md
      - procedures.md
      - cold-backup.md
      - runbook.md
  - Test:
      - certify.md
      - backup-services.md
      - faults.md
      - stacks.md
      - databases.md
      - database-engines.md
      - data.md
      - steps.md
      - isolation.md
      - servers.md
      - shop.md
      - inspect.md
      - verify.md
      - nightly-restore.md
      - upgrade.md
      - upgrade-risks.md
      - scenarios.md
  - Operate:
      - labs.md
      - ci.md
      - many-runs.md
  - Train:
      - demo.md
      - challenges.md
      - training/course.md
      - training/class.md
  - Reference:
      - cli.md
      - drill-yaml.md
      - reasons.md
      - catalogue.md
      - machines.md
      - languages.md
  - Evidence:
      - findings.md
      - claims.md
      - track-record.md
      - upgrade-matrix.md
  - Develop:
      - extending.md
      - api.md
      - architecture.md
      - decisions.md
      - testing.md
      - mutation.md
      - Measurements:
          - performance.md
          - verdict-accuracy.md
          - recovery.md
          - recovery-trials.md
          - restore-odds.md
          - run-times.md
          - nightly.md
  - 日本語:
      - quickstart.ja.md
      - procedures.ja.md
      - runbook.ja.md
      - training/course.ja.md
      - training/class.ja.md
