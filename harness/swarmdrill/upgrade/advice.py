"""Advice for each cause of a no-go decision."""

from swarmdrill.base.messages import said
from swarmdrill.judge.reasons import Cause

ADVICE = {
    **{cause.value: cause.advice for cause in Cause},
    "check": said("Fix the failed preflight check before you upgrade."),
    "not-back": said("Read the node's engine log. Check daemon.json and the packages against the new version."),
    "members-changed": said("Keep each node's hostname and swarm directory unchanged during the upgrade."),
    "no-ingress": said("Restart Docker on the node, and check that it rejoins the ingress network."),
    "quorum-lost": said("Upgrade one manager at a time, and wait until it is reachable before you continue."),
    "changed": said("Compare the listed differences with the release notes, and fix them in the lab first."),
    "no-way-back": said("Fix the restore procedure with swarmdrill certify before you rely on it for a rollback."),
    "not-repaired": said("Back up each node's volumes first: an interrupted upgrade may require a new node."),
    "over-limit": said("Add replicas to stateless services only, upgrade fewer nodes at once, or relax the limit."),
}
