/**
 * Finds the instruction sets in the code that live jobs have mapped, so that they can migrate to
 * other kinds of CPU. Start at {@link dev.mosey.node.host.code.JobCode}.
 */
@NullMarked
package dev.mosey.node.host.code;

import org.jspecify.annotations.NullMarked;
