/**
 * Loads and validates a node's settings. Start at {@link dev.mosey.node.config.SettingsLoader}.
 *
 * <p>Each setting is declared once, with its text, range and default, in {@code reference.conf} or
 * the included {@code internal-reference.conf}. The {@code *Settings} records give the values a
 * type and check the rules that a range cannot express. A component is documented only if its name
 * or meaning differs from the setting's.
 */
package dev.mosey.node.config;
