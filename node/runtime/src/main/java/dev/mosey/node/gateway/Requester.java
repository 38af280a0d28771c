package dev.mosey.node.gateway;

import dev.mosey.policy.right.Principal;

/**
 * Who asks, and from where.
 *
 * @param person as they have proved it
 * @param address of their machine
 */
record Requester(Principal person, String address) {}
