/**
 * The system calls that the file helpers need and that Java does not offer. Start at {@link Libc}.
 */
package dev.mosey.node.files.linux;
