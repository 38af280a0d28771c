/** Serves the routes that submit, update and retry jobs. */
package dev.mosey.node.gateway.submit;
