# The documentation site: `pip install '.[docs]' && mkdocs build --strict`, then open dist/site/index.html.
# docs/generator/ adds the pages of the models, and lists the pages of folders.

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

# A folder stands for all of its pages, see docs/generator/hooks.py.
nav:
  - Home: index.md
  - Tutorial:
      - installation.md
      - tutorial/first-model.md
      - tutorial/first-history.md
      - tutorial/first-log.md
      - tutorial/first-adapter.md
      - tutorial/first-simulation.md
      - tutorial/first-server.md
      - from-tla.md
  - How-to:
      - Models:
          - how-to/from-catalogue.md
          - how-to/network.md
          - how-to/faults.md
          - how-to/clocks.md
          - how-to/domains.md
          - how-to/properties.md
          - how-to/liveness.md
          - how-to/temporal-formulas.md
          - how-to/refinement.md
          - how-to/lemmas.md
          - how-to/mutate.md
          - how-to/traces.md
          - how-to/stories.md
          - how-to/sweep.md
          - how-to/large-models.md
          - how-to/slow-models.md
          - how-to/random-walks.md
          - how-to/views.md
          - how-to/long-searches.md
          - how-to/cluster.md
          - how-to/continuous-integration.md
      - Histories:
          - how-to/histories.md
          - how-to/consistency-levels.md
          - how-to/any-log.md
          - how-to/key-value-stores.md
          - how-to/maelstrom.md
          - how-to/large-histories.md
          - how-to/history-from-python.md
          - how-to/history-from-any-language.md
          - how-to/generate-histories.md
      - Databases and servers:
          - how-to/record.md
          - how-to/matrix.md
          - how-to/record-settings.md
          - how-to/record-workload.md
          - how-to/record-cluster.md
          - how-to/record-s3.md
          - how-to/record-your-own.md
          - how-to/record-json-lines.md
          - how-to/record-any-protocol.md
      - Implementations:
          - how-to/follow.md
          - how-to/conform.md
          - how-to/simulate.md
          - how-to/shared-code.md
  - Models:
      - models/index.md
      - By topic: from-articles.md
      - models/incidents.md
      - models/
  - Reference:
      - reference/command-line.md
      - reference/python.md
      - reference/json.md
      - Models:
          - reference/notation.md
          - reference/properties.md
          - reference/client-operations.md
          - reference/observations.md
          - reference/temporal.md
          - reference/model-checks.md
          - reference/follow.md
          - reference/mappings.md
          - reference/adapters.md
          - reference/itf.md
          - reference/result-json.md
          - reference/proof-json.md
          - reference/mutation-json.md
          - reference/revisions.md
      - Histories:
          - reference/history-format.md
          - reference/data-types.md
          - reference/versioned-kv.md
          - reference/formats.md
          - reference/tables.md
          - reference/history-mappings.md
          - reference/recorder.md
          - reference/undecided-histories.md
          - reference/unused-columns.md
          - reference/statistics.md
          - reference/verification-json.md
          - reference/account-json.md
      - Recording:
          - reference/recording.md
          - reference/server-urls.md
          - reference/system-classes.md
      - Simulation:
          - reference/simulation.md
          - reference/simulation-workloads.md
          - reference/simulated-servers.md
      - reference/shared-objects.md
      - reference/compatibility.md
  - Explanation:
      - Models:
          - explanation/what-holds-means.md
          - explanation/footprints.md
          - explanation/engine.md
          - explanation/symmetry.md
          - explanation/symbolic.md
      - Histories:
          - explanation/linearizability.md
          - explanation/isolation.md
          - explanation/beside-elle.md
          - explanation/staleness.md
          - explanation/lost-writes.md
      - findings.md
      - benchmarks.md
      - comparison.md
  - Glossary: glossary.md
  - Design:
      - design/
