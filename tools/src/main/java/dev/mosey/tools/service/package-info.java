/**
 * {@code mosixd}: starts and stops the user's nodes on this machine, and gives other tools access
 * to their configuration file and saved start options. Start at {@link
 * dev.mosey.tools.service.Mosixd}.
 */
package dev.mosey.tools.service;
