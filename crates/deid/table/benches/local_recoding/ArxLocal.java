import static java.nio.charset.StandardCharsets.UTF_8;

import org.deidentifier.arx.ARXAnonymizer;
import org.deidentifier.arx.ARXConfiguration;
import org.deidentifier.arx.AttributeType.Hierarchy;
import org.deidentifier.arx.Data;
import org.deidentifier.arx.criteria.KAnonymity;
import org.deidentifier.arx.metric.Metric;

/** Runs ARX's local transformation on Adult. Arguments: folder, k, iterations, output file. */
public class ArxLocal {
    public static void main(String[] args) throws Exception {
        var data = Data.create(args[0] + "/adult.csv", UTF_8, ';');
        for (int column = 0; column < data.getHandle().getNumColumns(); column++) {
            var name = data.getHandle().getAttributeName(column);
            var file = args[0] + "/adult_hierarchy_" + name + ".csv";
            data.getDefinition().setAttributeType(name, Hierarchy.create(file, UTF_8, ';'));
        }
        double share = 1.0 / Integer.parseInt(args[2]);
        var config = ARXConfiguration.create();
        config.addPrivacyModel(new KAnonymity(Integer.parseInt(args[1])));
        config.setSuppressionLimit(1.0 - share);
        config.setQualityModel(Metric.createLossMetric(0.0));
        var result = new ARXAnonymizer().anonymize(data, config);
        var output = result.getOutput();
        result.optimizeIterativeFast(output, share);
        output.save(args[3], ';');
    }
}
