# Where the manual's YAML samples go. The first rule that matches a sample counts.
#
# To match:
#   page        its page. Default: any.
#   names       a regular expression for the file that it names, after the fence or in a comment `# PATH`. Default: it names none.
#   begins      the start of its text.
# To place:
#   repository  one of repositories.yaml. Default: stack.
#   file        the file into which it is merged. Default: the one that it names. `{own}` is a name that no other sample has.
#   below       the keys above it in that file.
#   beside      what else that file needs.
#   anchors     the values of anchors that it uses without defining them.
#   warns       the warnings that it may cause.
#   checked_by  the test that checks it instead.
#   unchecked   why no test checks it.

# Not checked here
- { page: docs/recipes.md, names: (certificates|forwards|nodes|sites|zones)/.+, checked_by: worker/tests/definitions/recipes.rs }
- { page: docs/components.md, names: components/.+, checked_by: worker/tests/components_doc.rs }
- { page: docs/compose.md, names: .+, checked_by: worker/tests/definitions/compose/translation.rs }
- { page: docs/notifications.md, names: notify.yaml, checked_by: worker/service/src/notify/tests/config.rs }
- { names: prometheus.yml, checked_by: tests/manual/prometheus_samples.py }
- { page: docs/haproxy.md, begins: "vars:", checked_by: tests/components/edge_targets.py }
- { page: docs/ci.md, names: .github/workflows/roll.yaml, unchecked: It is a file of GitHub Actions. }

# Without a file name
- { page: docs/uninstall.md, begins: "upgrades:", file: cluster.yaml, below: components }
- { page: docs/variables.md, begins: "vars:", file: nodes/vps1.yaml, repository: starter }
- { page: docs/worker.md, begins: "listen:", file: worker.yaml, repository: worker }

# Written for the starter's cluster
- { page: docs/bind.md, names: nodes/.+, repository: starter }
- { page: docs/colleagues.md, names: cluster.yaml, repository: starter }
- { page: docs/definitions.md, names: cluster.yaml, repository: starter }
- { page: docs/forwards.md, names: forwards/.+, repository: starter }
- { page: docs/nodes.md, names: nodes/.+, repository: starter }
- { page: docs/sites.md, names: sites/.+, repository: starter }
- { page: docs/zones.md, names: zones/.+, repository: starter }

# A clustered component's tests run only if some node has it.
- { names: components/club/.+, repository: club }

# Applications
- { names: stacks/portainer/compose.yaml, warns: [WL191, WL444] }
- { names: stacks/notes/compose.yaml, beside: "x-secrets: [git_auth_token]" }
- { page: docs/heroku.md, names: databases/.+, file: "databases/{own}.yaml" }
- { page: docs/background-jobs.md, names: stacks/shop/compose.yaml, anchors: { app: "build: ./app" } }
- names: stacks/shop/compose.yaml
  begins: "x-follow:"
  file: stacks/{own}/compose.yaml
  beside: |
    x-source: { repository: "https://git.example.org/me/shop.git" }
    services: { web: { build: "tree://4b825dc642cb6eb9a060e54bf8d69288fbee4904#8c1f0d5a7be2490c63d1a4e7f2b95c08d6a3e174" } }
- names: stacks/(shop|wiki)/compose.yaml
  file: stacks/{own}/compose.yaml
  beside: |
    x-node: vps1
    services:
      migrate: { image: "shop:1" }
      web: { image: "shop:1", depends_on: { migrate: { condition: service_completed_successfully } } }

# The general rules. `check` ignores some other paths, so a sample that names one needs a rule above.
- { names: worker.yaml, repository: worker }
- { names: component.yaml, file: components/sample/component.yaml }
- { names: cluster.yaml|(certificates|components|databases|forwards|nodes|registries|sites|stacks|zones)/.+\.yaml }
