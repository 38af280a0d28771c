/**
 * The state and argument parsing that commands share. Start with {@link
 * dev.mosey.tools.command.CommandContext}.
 */
package dev.mosey.tools.command;
