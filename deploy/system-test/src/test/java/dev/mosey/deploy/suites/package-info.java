/**
 * Compares other projects' test suites in migrating jobs with a direct run. Start with {@link
 * dev.mosey.deploy.suites.UpstreamSuitesIT}.
 */
@NullMarked
package dev.mosey.deploy.suites;

import org.jspecify.annotations.NullMarked;
