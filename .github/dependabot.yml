version: 2
# The Go modules in dev/ are updated by hand, together with the versions in dev/engine/get.
updates:
  - package-ecosystem: uv # pyproject.toml and uv.lock
    directory: /
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
    groups:
      development:
        dependency-type: development
    ignore:
      # The versions of the official plugins that the stand-ins were compared with. An update needs new recordings.
      - dependency-name: pulumi-command
      - dependency-name: pulumi-tls
  - package-ecosystem: pip # the providers of the cloud examples
    directory: /tests/clouds
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
  - package-ecosystem: github-actions
    directory: /
    schedule: { interval: weekly }
    cooldown: { default-days: 7 }
