/**
 * Reads procfs and cgroup files for the load monitor and the failure detector. Start at {@link
 * KernelFile}.
 */
package dev.mosey.node.kernel;
