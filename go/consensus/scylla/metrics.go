package scylla

import (
	"bytes"
	"context"
	"regexp"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/observations"
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"go.opencensus.io/stats"
	"google.golang.org/protobuf/proto"
)

const countInterval = 5 * time.Second

// libraryMetric matches the metrics that the library measures. It also declares those of a Pinfold
// server, including process_*, which would collide with ipfs-cluster's.
var libraryMetric = regexp.MustCompile(`^(cql_|store_(operation|query|connection|timeouts|unavailable))`)

// recordCount updates the gauge ipfscluster_pins.
func (c *Consensus) recordCount(ctx context.Context) error {
	n, err := c.state.Count(ctx)
	if err == nil {
		stats.Record(ctx, observations.Pins.M(int64(n)))
	}
	return err
}

// Collector returns the store and CQL metrics, for registration with observations.PromRegistry.
func (c *Consensus) Collector() prometheus.Collector { return storeCollector{c} }

type storeCollector struct{ *Consensus }

// Describe sends nothing, because the library decides which metrics exist.
func (storeCollector) Describe(chan<- *prometheus.Desc) {}

func (c storeCollector) Collect(out chan<- prometheus.Metric) {
	var families map[string]*dto.MetricFamily
	metrics, err := c.state.Metrics(c.ctx)
	if err == nil {
		parser := expfmt.NewTextParser(model.UTF8Validation)
		families, err = parser.TextToMetricFamilies(bytes.NewReader(metrics.Text))
	}
	if err != nil {
		logger.Errorf("cannot collect the store's metrics: %s", err)
		return
	}
	for name, family := range families {
		if !libraryMetric.MatchString(name) {
			continue
		}
		desc := prometheus.NewDesc(name, family.GetHelp(), nil, nil)
		for _, metric := range family.Metric {
			out <- parsedMetric{desc, metric}
		}
	}
}

type parsedMetric struct {
	desc   *prometheus.Desc
	metric *dto.Metric
}

func (m parsedMetric) Desc() *prometheus.Desc { return m.desc }

func (m parsedMetric) Write(out *dto.Metric) error {
	proto.Merge(out, m.metric)
	return nil
}
