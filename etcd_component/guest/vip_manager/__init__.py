"""The settings and packages of vip-manager."""
