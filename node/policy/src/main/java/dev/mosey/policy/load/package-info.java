/** The definition of load, and the bounded table of all nodes' load reports. All code is pure. */
package dev.mosey.policy.load;
