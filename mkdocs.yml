# The documentation site: `pip install '.[docs]' && mkdocs build --strict`, then open dist/site/index.html.
# docs/generator/ adds the pages of the models, and the tables of options and of JSON fields.

site_name: dscheck
site_description: A model checker and history checker for distributed systems.
docs_dir: docs
site_dir: dist/site
exclude_docs: |
  generator/

theme:
  name: material
  font: false # the fonts of the reader's system: nothing is fetched
  icon:
    logo: material/source-branch-check
  palette:
    - media: "(prefers-color-scheme)"
      primary: blue grey
      accent: blue
      toggle: { icon: material/brightness-auto, name: To light }
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: blue grey
      accent: blue
      toggle: { icon: material/brightness-7, name: To dark }
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: blue grey
      accent: blue
      toggle: { icon: material/brightness-4, name: As the system }
  features:
    - content.code.copy
    - navigation.indexes
    - navigation.sections
    - navigation.tabs
    - navigation.top
    - search.highlight
    - toc.follow

use_directory_urls: false # pages can be opened from a folder; only their search needs a server

extra_css:
  - assets/site.css
  - assets/drawings.css # generated, from the style of the drawings in dscheck itself

hooks:
  - docs/generator/hooks.py

plugins:
  - search
  - mkdocstrings:
      handlers:
        python:
          options:
            docstring_section_style: list
            filters: ["!^_"]
            heading_level: 4
            members_order: source
            separate_signature: true
            show_if_no_docstring: false
            show_root_heading: true
            show_root_full_path: false
            show_signature_annotations: true
            show_source: false
            show_bases: false
            show_labels: false

markdown_extensions:
  - admonition
  - attr_list
  - md_in_html
  - pymdownx.tabbed:
      alternate_style: true
  - tables
  - toc:
      permalink: true
      toc_depth: 4
      slugify: !!python/object/apply:pymdownx.slugs.slugify { kwds: { case: lower } }
  - pymdownx.details
  - pymdownx.highlight
  - pymdownx.inlinehilite
  - pymdownx.superfences

validation:
  nav: { omitted_files: warn, not_found: warn, absolute_links: warn }
  links: { not_found: warn, anchors: warn, absolute_links: warn, unrecognized_links: warn }

# `catalogue/` stands for the pages of the models, see docs/generator/hooks.py.
nav:
  - Home: index.md
  - Start:
      - installation.md
      - guide.md
      - verdicts.md
      - continuous-integration.md
      - Tutorials:
          - tutorial/first-model.md
          - tutorial/first-process.md
          - tutorial/first-service.md
          - tutorial/first-history.md
          - tutorial/first-application.md
          - tutorial/first-server.md
          - tutorial/first-simulation.md
          - tutorial/first-race.md
          - tutorial/first-log.md
          - tutorial/first-adapter.md
      - From other tools:
          - from-tla.md
          - from-pluscal.md
          - histories/from-jepsen.md
  - Models:
      - Write a model:
          - models/properties.md
          - models/processes.md
          - models/calls.md
          - models/networks-and-faults.md
          - models/clocks.md
          - models/liveness.md
          - models/temporal-formulas.md
          - models/refinement.md
          - models/linearizability.md
          - models/real-code.md
          - models/async.md
      - Understand a result:
          - models/counterexamples.md
          - models/debugging.md
          - models/stepping.md
          - models/mutation-testing.md
      - Large models:
          - models/large-models.md
          - models/reductions.md
          - models/slow-models.md
          - models/long-searches.md
          - models/clusters.md
          - models/proofs.md
  - Histories:
      - Check:
          - histories/checking.md
          - histories/consistency-levels.md
          - histories/isolation-levels.md
          - histories/queues-and-logs.md
          - histories/key-value-stores.md
          - histories/your-own-type.md
      - Get a history:
          - histories/python-recorder.md
          - histories/other-languages.md
          - histories/csv-and-json-logs.md
          - histories/mapping-any-log.md
          - histories/generating-histories.md
      - Understand a result:
          - histories/history-reports.md
          - histories/undecided.md
          - histories/large-histories.md
  - Faults:
      - faults/crash.md
      - faults/applications.md
      - faults/aimed-faults.md
      - faults/record.md
      - faults/isolation-matrix.md
      - faults/running-servers.md
      - faults/object-stores.md
      - faults/your-own-server.md
      - faults/your-own-workload.md
      - faults/simulated-servers.md
      - faults/simulate.md
      - faults/simulation-reports.md
      - faults/simulation-limits.md
      - faults/containers.md
      - faults/sandbox.md
  - Implementations:
      - implementations/code-to-test.md
      - implementations/follow.md
      - implementations/mapping-logs-to-steps.md
      - implementations/several-logs.md
      - implementations/scenarios.md
      - implementations/conform.md
      - implementations/handlers.md
      - implementations/shared-objects.md
  - Catalogue:
      - catalogue/index.md
      - catalogue/by-topic.md
      - catalogue/incidents.md
      - catalogue/
  - Reference:
      - reference/command-line.md
      - reference/python.md
      - reference/json.md
      - reference/compatibility.md
      - reference/secrets.md
      - reference/glossary.md
      - Models:
          - reference/notation.md
          - reference/services.md
          - reference/model-limits.md
          - reference/itf.md
      - Histories:
          - reference/history-format.md
          - reference/tables.md
          - reference/other-formats.md
          - reference/data-types.md
          - reference/levels.md
          - reference/versioned-kv.md
          - reference/deliveries.md
          - reference/durable.md
      - Faults:
          - reference/faults.md
          - reference/systems.md
          - reference/workloads.md
          - reference/system-classes.md
          - reference/sessions.md
          - reference/node-protocol.md
      - Implementations:
          - reference/readings.md
          - reference/adapter-protocol.md
          - reference/handler-checks.md
          - reference/shared-object-checks.md
  - Evidence:
      - benchmarks.md
      - comparison.md
      - findings.md
  - Design:
      - design/development.md
      - design/architecture.md
      - design/model-checker.md
      - design/provers.md
      - design/history-checker.md
      - design/fault-testing.md
      - design/supervisor.md
      - design/extending.md
