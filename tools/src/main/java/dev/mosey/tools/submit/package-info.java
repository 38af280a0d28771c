/**
 * Builds a submit request from options, batch scripts and input lists. {@code mosq submit} and
 * {@code sbatch} use this package, and {@code mosrun} uses parts of it. Start with {@link
 * dev.mosey.tools.submit.SubmitCommand}.
 */
package dev.mosey.tools.submit;
