/**
 * Runs commands as process trees under the keeper. Start at {@link
 * dev.mosey.node.host.command.CommandWorkload}.
 */
package dev.mosey.node.host.command;
