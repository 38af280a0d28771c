/**
 * Commands for nodes and running tasks: mosps, migrate, mosctl, bestnode, features, tune and
 * moskey.
 */
package dev.mosey.tools.node;
