package dev.mosey.tools.add;

import java.util.Set;

/**
 * What is known on the machine from which others are added.
 *
 * @param installation that would be copied; null when there is none
 * @param fingerprint of the cluster's key
 * @param up the cluster's nodes that are up, by name
 * @param replaces whether the key of another cluster may go
 * @param shared whether several people share the cluster: its nodes are services of their machines
 */
record LocalMachine(
    Installation installation,
    String fingerprint,
    Set<String> up,
    boolean replaces,
    boolean shared) {}
