/**
 * The file server's access to the exported directories, which never reaches anything else. Start at
 * {@link ExportTree}.
 */
package dev.mosey.node.files.tree;
