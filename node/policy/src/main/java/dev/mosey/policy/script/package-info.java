/** Reads the commands of a job's shell code without running it. Start at {@code ShellScript}. */
@NullMarked
package dev.mosey.policy.script;

import org.jspecify.annotations.NullMarked;
