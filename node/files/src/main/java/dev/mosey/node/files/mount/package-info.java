/**
 * The mount: a process on a host that runs as one user and shows one home's exported directories to
 * that user's tasks through FUSE. It outlives a restart of the daemon.
 *
 * <p>All state belongs to one thread, which never blocks: a request that needs the home is answered
 * from a callback. Only {@code Notifier} and {@code KernelRefresher} have other threads. Start at
 * {@link Mount}.
 */
package dev.mosey.node.files.mount;
