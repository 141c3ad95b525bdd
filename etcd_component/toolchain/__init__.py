"""What the workstation needs: a supported system, and a tested version of Pulumi."""
