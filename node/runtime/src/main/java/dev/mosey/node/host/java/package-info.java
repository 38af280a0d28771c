/**
 * Runs Java programs in worker JVMs or, if their jar is trusted, inside the daemon. Start at {@link
 * dev.mosey.node.host.java.WorkerWorkload}.
 */
package dev.mosey.node.host.java;
