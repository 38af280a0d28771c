/**
 * Decides which directories a job exports, which hosts must share or mount them, and how long hosts
 * may cache their contents. Start at {@code DirectoryRules}.
 */
package dev.mosey.policy.files;
