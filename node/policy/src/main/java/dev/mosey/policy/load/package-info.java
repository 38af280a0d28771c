/**
 * The definition of load, and the bounded table of all nodes' load reports. All code is pure. Start
 * at {@code LoadTable}.
 */
package dev.mosey.policy.load;
