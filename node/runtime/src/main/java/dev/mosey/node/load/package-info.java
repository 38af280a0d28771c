/** Measures this machine's load, and exchanges load reports and tunes with other nodes. */
package dev.mosey.node.load;
