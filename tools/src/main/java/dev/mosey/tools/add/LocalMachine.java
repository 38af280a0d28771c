package dev.mosey.tools.add;

import java.util.Set;

/**
 * Facts about the machine that runs {@code moskey add}.
 *
 * @param installation the installation to copy, or null if there is none
 * @param fingerprint the fingerprint of the cluster key
 * @param upNodes the names of the nodes that are up
 * @param canReplaceKey whether another cluster's key may be overwritten
 * @param isShared whether the cluster is multi-user, so that its nodes run as system services
 */
record LocalMachine(
    Installation installation,
    String fingerprint,
    Set<String> upNodes,
    boolean canReplaceKey,
    boolean isShared) {

  LocalMachine withInstallation(Installation other) {
    return new LocalMachine(other, fingerprint, upNodes, canReplaceKey, isShared);
  }
}
