# This is separate from the gate, so that a finding here does not hide a regression there.
name: Exploration

on:
  schedule:
    - cron: "17 5 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  explore:
    uses: ./.github/workflows/suite.yml
    with:
      suite: explore
