/** The file server's access to the exported directories, which never reaches anything else. */
package dev.mosey.node.files.tree;
