/**
 * Measures this machine's load, and exchanges load reports and tunes with other nodes. Start at
 * {@link LoadMonitor}.
 */
package dev.mosey.node.load;
