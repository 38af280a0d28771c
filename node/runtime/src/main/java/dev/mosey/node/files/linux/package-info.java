/** The system calls that the file helpers need and that Java does not offer. */
package dev.mosey.node.files.linux;
