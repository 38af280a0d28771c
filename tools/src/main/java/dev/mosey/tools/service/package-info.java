/** {@code mosixd}: starts and stops the user's nodes on this machine. */
package dev.mosey.tools.service;
