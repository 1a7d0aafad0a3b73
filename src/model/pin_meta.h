/* pin_meta.h -- reserved keys of a pin's metadata that clients set too. */
#pragma once

#define PIN_META_GATEWAY "pinfold.gateway" /* "on", or "off": the gateway does not serve the pin */
