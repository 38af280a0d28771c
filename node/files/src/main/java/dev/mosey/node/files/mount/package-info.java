/**
 * The mount: a process on a host that runs as one user and shows one home's exported directories to
 * that user's tasks through FUSE. It outlives a restart of the daemon. Start at {@link Mount}.
 *
 * <h2>Consistency</h2>
 *
 * <p>Names have close-to-open consistency, and open files have release consistency: a change that
 * precedes a <em>release</em> on one machine is visible after a later <em>acquire</em> on another.
 * {@link Consistency} maps each operation to the two, and is the only class that builds a barrier.
 * A file's name never weakens a guarantee. Each layer has one obligation:
 *
 * <ul>
 *   <li>The home executes requests in order, and reports earlier changes before it answers one that
 *       acquires. Between acquires, it reports changes as it finds them.
 *   <li>{@link Writes} may buffer data, but no later request overtakes it.
 *   <li>{@link InodeTable} and {@link Listings} apply notices and replies in their order of
 *       arrival, and start an invalidation for each difference.
 *   <li>{@link KernelCache} completes invalidations in the background, and hides the workarounds
 *       that FUSE needs.
 *   <li>The kernel resolves a path before the mount can acquire, so {@link PathRetries} has it
 *       repeat a system call that used an outdated name.
 * </ul>
 *
 * <p>In a job's stable trees, a read-only open and a lookup do not acquire ({@link StableCache}).
 * All other operations acquire there too.
 *
 * <h2>Threads and kernel locks</h2>
 *
 * <p>All state belongs to one thread. It never waits for the home or for a kernel lock, and answers
 * such requests from callbacks. A request that looks up or changes a name holds its directory's
 * lock, which the invalidation of a name needs. It may therefore wait for the invalidation of files
 * only.
 */
package dev.mosey.node.files.mount;
