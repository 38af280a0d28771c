/**
 * The shared model of programs, subcommands and options, which drives parsing, help, manual pages
 * and completions. Start with {@link dev.mosey.protocol.option.Command}.
 */
package dev.mosey.protocol.option;
