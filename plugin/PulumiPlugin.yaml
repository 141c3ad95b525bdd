# Pulumi allows no PulumiPlugin.yaml beside a Pulumi.yaml, hence this directory.
# uv finds pyproject.toml and uv.lock in the one above.
runtime:
  name: python
  options:
    toolchain: uv
    virtualenv: .venv
