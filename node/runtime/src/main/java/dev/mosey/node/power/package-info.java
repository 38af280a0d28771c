/**
 * Delays sleep and shutdown through systemd-logind. Start with {@link
 * dev.mosey.node.power.SleepInhibitor}.
 */
package dev.mosey.node.power;
