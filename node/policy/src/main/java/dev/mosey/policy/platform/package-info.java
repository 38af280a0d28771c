/**
 * What a node publishes about its machine's CPU and firewall. Start with {@link
 * dev.mosey.policy.platform.Architectures}.
 */
@NullMarked
package dev.mosey.policy.platform;

import org.jspecify.annotations.NullMarked;
