/**
 * Manual pages and completions, generated from the option model. Start with {@link
 * dev.mosey.docs.GenerateDocs}.
 */
package dev.mosey.docs;
