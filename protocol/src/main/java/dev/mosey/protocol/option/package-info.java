/**
 * The shared model of programs, subcommands and options, which drives parsing, help, manual pages
 * and completions.
 */
package dev.mosey.protocol.option;
