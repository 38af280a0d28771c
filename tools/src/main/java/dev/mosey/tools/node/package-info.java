/**
 * Commands for nodes and running tasks: mosps, migrate, mosctl, bestnode, features, tune and
 * moskey. Start with {@link dev.mosey.tools.node.Mosctl}.
 */
package dev.mosey.tools.node;
